/** Starts the playground, and shows the page of the address whenever that changes. */
import '@synod/theme/theme.css';
import './styles/frame.css';
import './styles/articles.css';
import './styles/workbench.css';
import './styles/cluster.css';
import { render } from 'preact';
import { pageFor } from './pages/routes.tsx';
import { ProblemPage, restoreScheme, Shell } from './pages/shell.tsx';

let visits = 0;

async function showPage(): Promise<void> {
  const visit = ++visits;
  const page = await pageFor(location.hash).catch((error) => ({ content: <ProblemPage error={error} /> }));
  if (visit !== visits) return;
  const focusedId = document.activeElement?.id ?? '';
  render(<Shell page={page} visit={visit} />, document.getElementById('playground')!);
  document.title = `${document.querySelector('h1')?.textContent ?? 'Error'} · Synod Playground`;
  if (visit === 1) return;
  scrollTo(0, 0);
  // A control that led here keeps the focus, if the new page has it too.
  (document.getElementById(focusedId) ?? document.querySelector('main'))?.focus({ preventScroll: true });
}

restoreScheme();
addEventListener('hashchange', showPage);
void showPage();
