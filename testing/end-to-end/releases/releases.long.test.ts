/** The package as its users get it, and upgrades. It is packed and installed once for all topics. */
import './rolling.topic.js';
import './artefact.topic.js';
import './packages.topic.js';
import './examples.topic.js';
import './over-etcd-page.topic.js';
