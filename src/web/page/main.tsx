/**
 * Starts the page.
 */
import { render } from 'preact';

render(<h1>graveyar_db</h1>, document.body);
