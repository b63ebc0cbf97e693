/** The command `relevo` with real clusters. Topics that share a cluster follow each other. */
import './mistakes.topic.js';
import './admin.topic.js';
import './doctor.topic.js';
import './etcd-snapshot.topic.js';
import './undo-model.topic.js';
import './backup.topic.js';
import './exit-codes.topic.js';
import './large-undo.topic.js';
import './lock-command.topic.js';
import './archive.topic.js';
