// Entry point of the page. index.html loads the styles, so that they apply before the first paint.
import './valid-locale.js';
import { render } from 'preact';
import { Pages } from './pages.js';

const page = document.getElementById('page');
if (page !== null) render(<Pages />, page);
