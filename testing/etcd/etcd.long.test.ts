/** The proxy in front of real members of etcd, and the comparison with etcd. */
import './operator-commands.topic.js';
import './over-etcd.topic.js';
import './slow-logins.topic.js';
import './library-faults.topic.js';
import './difference.topic.js';
