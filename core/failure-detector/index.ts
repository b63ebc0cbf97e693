/**
 * The entry point of the failure detector, which decides when a silent peer counts as failed. Raft and the proxy use
 * the detector instead of a fixed timeout. docs/decisions.md#failure-detection has the reasons.
 */
export {
  MARGIN_MS_MIN,
  nextRoundTrip,
  observe,
  observeWrongSuspicion,
  ignoreBurst,
} from './delays.js';
export {
  clearSuspicion,
  check,
  confirmSuspicion,
  forget,
  recordMessage,
  newDetector,
  stopWatching,
  type Detector,
} from './detector.js';
export { DETECTOR_RULES, type DetectorRules } from './rules.js';
