/** The entry point of the dashboard. */
import { render } from 'preact';
import { listenToKeys } from './keyboard.js';
import { startClock } from './state/clock.js';
import { watchDemo } from './state/demo.js';
import { open } from './state/opening.js';
import { watchPresentation } from './views/presentation.js';
import { acceptFiles } from './views/files.js';
import { guardDraft } from './views/data/editor.js';
import { App } from './views/app.js';
import { detectLanguage } from './views/translations.js';

detectLanguage();
const root = document.getElementById('page');
if (root !== null) render(<App />, root);
startClock();
listenToKeys();
watchDemo();
watchPresentation();
acceptFiles();
guardDraft();
void open();
