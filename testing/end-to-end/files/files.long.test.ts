/** The data directories of real nodes. */
import './edited-files.topic.js';
import './open-files.topic.js';
import './divergence.topic.js';
import './keys-file.topic.js';
import './readme.topic.js';
