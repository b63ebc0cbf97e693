/** How real processes start, find their cluster, and stop. */
import './first-start.topic.js';
import './by-hand.topic.js';
import './names.topic.js';
import './copied-disk.topic.js';
import './stopping.topic.js';
import './hangup.topic.js';
import './two-clusters.topic.js';
