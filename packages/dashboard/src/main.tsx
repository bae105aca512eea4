/** The entry point of the page. */
import '@synod/theme/theme.css';
import 'uplot/dist/uPlot.min.css';
import './styles/frame.css';
import './styles/parts.css';
import './styles/views.css';
import { render } from 'preact';
import { App } from './frame/app.tsx';
import { restoreScheme } from './page/colour-scheme.ts';

restoreScheme();
render(<App />, document.getElementById('app')!);
