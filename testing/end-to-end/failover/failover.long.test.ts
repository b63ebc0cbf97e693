/**
 * Clusters whose processes crash, freeze or are slow. The topics that share a cluster come last,
 * so that it is not idle for long.
 */
import './slow-connections.topic.js';
import './scenarios.topic.js';
import './clocks.topic.js';
import './probe.topic.js';
import './crashes.topic.js';
import './commit.topic.js';
import './reports.topic.js';
