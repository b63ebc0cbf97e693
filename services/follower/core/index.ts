export { isTimeToLead, LeadershipRetries } from './first-leadership.js';
export { Forwarding } from './forwarding.js';
