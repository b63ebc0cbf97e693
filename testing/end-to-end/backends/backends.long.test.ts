/** The library and the command: what holds on both back ends, and what holds only in front of etcd. */
import './library.topic.js';
import './commands.topic.js';
import './undo.topic.js';
import './history.topic.js';
import './users.topic.js';
import './only-etcd.topic.js';
import './serializable-reads.topic.js';
import './counter.topic.js';
import './mirror.topic.js';
import './large-ranges.topic.js';
