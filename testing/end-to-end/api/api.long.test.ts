/** The API of real clusters, as its clients see it. Topics that share a cluster follow each other. */
import './etcd-api.topic.js';
import './etcd-watch-parts.topic.js';
import './etcd-locks.topic.js';
import './api-table.topic.js';
import './over-etcd.topic.js';
import './library-examples.topic.js';
import './other-languages/kv.topic.js';
import './other-languages/reflection.topic.js';
import './many-watches.topic.js';
import './majority.topic.js';
import './dashboard.topic.js';
import './other-languages/curl.topic.js';
import './etcdctl.topic.js';
import './etcd-operator.topic.js';
import './interruptions.topic.js';
import './leases.topic.js';
import './other-languages/example.topic.js';
