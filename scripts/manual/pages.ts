/** Turns the repository's Markdown into the pages of the site. The sources keep the plain form that GitHub shows. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';

const root = join(import.meta.dirname, '../..');
const INDEX = 'docs/README.md';
/** A block of code, code in a line, or the target of a link inside the repository. Only the last has groups. */
const CODE_OR_LINK = /^ *```[\s\S]*?^ *```|^~~~[\s\S]*|`[^`\n]*`|\]\((?![a-z]+:|#)([^)#\s]+)(#[^)]*)?\)/gm;
const PICTURE = /\.(png|svg)$/;

export type NavigationItem =
  | { readonly slug: string }
  | { readonly label: string; readonly collapsed: boolean; readonly items: NavigationItem[] };

const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');

/** The address of a file's page, below the site's base. */
export function slugOf(path: string): string {
  if (path === INDEX) return 'contents';
  if (!path.endsWith('.md')) return `source/${path.toLowerCase().replaceAll('.', '-')}`;
  return path.replace(/^docs\/|(^|\/)README\.md$|\.md$/g, '').toLowerCase();
}

/** As on GitHub, a link to a folder shows the folder's README. */
function resolveLink(page: string, target: string): string {
  const path = join(dirname(page), target).replace(/\/$/, '');
  return existsSync(join(root, path, 'README.md')) ? join(path, 'README.md') : path;
}

function linksIn(page: string, text: string): string[] {
  return [...text.matchAll(CODE_OR_LINK)].flatMap(([, target]) =>
    target ? [resolveLink(page, target)] : [],
  );
}

/** The headings and links of the index, in their order. The README of a folder of docs/ adds that folder's pages. */
export function navigation(): NavigationItem[] {
  const listed = new Set<string>();
  const itemsOf = (page: string, text: string): NavigationItem[] =>
    linksIn(page, text).flatMap((path): NavigationItem[] => {
      if (!path.endsWith('.md') || listed.has(path) || (page !== INDEX && dirname(path) !== dirname(page)))
        return [];
      listed.add(path);
      if (!/^docs\/.+\/README\.md$/.test(path)) return [{ slug: slugOf(path) }];
      const items = [{ slug: slugOf(path) }, ...itemsOf(path, textOf(path))];
      return [{ label: titleOf(textOf(path)), collapsed: true, items }];
    });
  const groupsOf = (text: string, level: number): NavigationItem[] => {
    const [opening = '', ...sections] = text.split(new RegExp(`^#{${level}} `, 'm'));
    const groupOf = (section: string) => ({
      label: section.slice(0, section.indexOf('\n')),
      collapsed: level > 2,
      items: groupsOf(section, level + 1),
    });
    return [...itemsOf(INDEX, opening), ...sections.map(groupOf)];
  };
  return [{ slug: slugOf(INDEX) }, ...groupsOf(textOf(INDEX), 2)];
}

/**
 * The README and all that its links lead to, by their paths in the site's project.
 * @param base the path at which the site will be served, with a slash at each end
 */
export function siteFiles(base: string): Map<string, string | Buffer> {
  const files = new Map<string, string | Buffer>();
  const reached = new Set(['README.md']);
  for (const path of reached) {
    if (PICTURE.test(path)) {
      files.set(`public/${path}`, readFileSync(join(root, path)));
      continue;
    }
    const isPage = path.endsWith('.md');
    const text = isPage ? textOf(path) : listingOf(path);
    const body = text.replace(/^# .*\n/, '').replace(CODE_OR_LINK, (found, target?: string, anchor = '') => {
      if (target === undefined) return found.startsWith('```mermaid') ? diagram(found) : found;
      const linked = resolveLink(isPage ? path : '', target);
      reached.add(linked);
      return `](${PICTURE.test(linked) ? base + linked : join(base, slugOf(linked), '/')}${anchor})`;
    });
    const properties = {
      title: titleOf(text),
      pagefind: isPage,
      tableOfContents: isPage && text.includes('\n## '),
    };
    files.set(
      `src/content/docs/${slugOf(path) || 'index'}.md`,
      `---\n${JSON.stringify(properties)}\n---\n${body}`,
    );
  }
  return files;
}

function titleOf(text: string): string {
  return text.slice('# '.length, text.indexOf('\n')).replaceAll('`', '');
}

/** A page for a linked file or folder, since the site cannot know where the repository is hosted. */
function listingOf(path: string): string {
  if (statSync(join(root, path)).isFile()) {
    const language = /(?<=\.)(ts|js|json|yaml)$/.exec(path)?.[0] ?? '';
    return `# ${path}\n\n~~~${language}\n${textOf(path)}~~~\n`;
  }
  // An example that has run may have left credentials and data in its folder.
  const names = readdirSync(join(root, path)).filter((name) => /\.(ts|js|txt)$/.test(name));
  return `# ${path}\n\n${names.map((name) => `- [${name}](${path}/${name})\n`).join('')}`;
}

/** site/src/diagrams.js draws it in the browser. */
function diagram(block: string): string {
  const source = block
    .slice('```mermaid\n'.length, -'```'.length)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;');
  return `<pre class="mermaid not-content" data-pagefind-ignore>${source}</pre>`;
}
