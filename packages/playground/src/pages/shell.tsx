/** The frame around every page, and the page for what cannot be opened. */
import logo from '@synod/theme/logo.svg';
import { useErrorBoundary } from 'preact/hooks';
import { type RoutedPage, SECTIONS } from './routes.tsx';

const STORED_SCHEME = 'synod-theme';

/** A page starts afresh when `visit` changes. */
export function Shell({ page, visit }: { page: RoutedPage; visit: number }) {
  return (
    <>
      <header class="masthead">
        <a class="brand" href="#/">
          <img src={logo} alt="" /> Synod <span class="muted">Playground</span>
        </a>
        <nav>
          {Object.entries(SECTIONS).map(([name, href]) => (
            <a key={name} href={href} aria-current={name === page.section ? 'page' : undefined}>
              {name}
            </a>
          ))}
        </nav>
        <button type="button" aria-label="Switch between light and dark" onClick={switchScheme}>
          <svg viewBox="0 0 16 16" aria-hidden="true">
            <path fill-rule="evenodd" d="M8 1a7 7 0 0 0 0 14A7 7 0 0 0 8 1m0 1.5a5.5 5.5 0 0 1 0 11z" />
          </svg>
        </button>
      </header>
      <Main key={visit} page={page} />
    </>
  );
}

export function ProblemPage({ error }: { error: unknown }) {
  return (
    <div class="article">
      <h1>This link does not open</h1>
      <p class="callout" data-tone="bad" role="alert">
        {error instanceof Error ? error.message : String(error)}
      </p>
      <p>
        Check that the link is complete and reload the page, or <a href="#/">go to the stories</a>.
      </p>
    </div>
  );
}

export function restoreScheme(): void {
  try {
    const chosen = localStorage.getItem(STORED_SCHEME);
    if (chosen !== null) document.documentElement.dataset['theme'] = chosen;
  } catch {
    // A browser may deny storage, for instance in a frame of another site. The playground works without it.
  }
}

function Main({ page }: { page: RoutedPage }) {
  const [error] = useErrorBoundary();
  return <main tabIndex={-1}>{error ? <ProblemPage error={error} /> : page.content}</main>;
}

function switchScheme(): void {
  const { dataset } = document.documentElement;
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  dataset['theme'] = (dataset['theme'] ?? system) === 'dark' ? 'light' : 'dark';
  if (dataset['theme'] === system) localStorage.removeItem(STORED_SCHEME);
  else localStorage.setItem(STORED_SCHEME, dataset['theme']);
}
