/**
 * The entry point of the failure detector, which decides when a silent peer counts as failed. Raft and the proxy use it
 * instead of a fixed timeout. docs/decisions/failure-detection.md has the reasons.
 */
export {
  MARGIN_MS_MIN,
  nextRoundTrip,
  observe,
  observeMistake,
  settle,
  type Delays,
} from './delays.js';
export {
  acquit,
  check,
  confirm,
  forget,
  hear,
  newDetector,
  stopWatching,
  type Detector,
} from './detector.js';
export { DETECTOR_RULES, type DetectorRules } from './rules.js';
