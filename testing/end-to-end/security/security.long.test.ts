/** Rights, logins and certificates, at real processes. Topics that share a cluster follow each other. */
import './trust-boundary.topic.js';
import './certificate-users.topic.js';
import './certificate-expiry.topic.js';
import './own-certificates.topic.js';
import './file-modes.topic.js';
import './data-browser.topic.js';
import './users.topic.js';
import './logins.topic.js';
import './audit-names.topic.js';
import './admission.topic.js';
