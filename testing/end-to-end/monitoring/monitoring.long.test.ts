/** The logs and metrics of real processes. */
import './five-terminals.topic.js';
import './scrape.topic.js';
import './prometheus.topic.js';
import './log-lines.topic.js';
