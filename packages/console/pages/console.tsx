import './console.css';
import './coordination.css';
import './decision.css';
import './cluster.css';
import './entry-table.css';
import './states.css';
import './top.css';
import { render } from 'preact';
import { catchLostFocus } from './lost-focus.ts';
import { Shell } from './shell.tsx';

catchLostFocus();
render(<Shell />, document.body);
