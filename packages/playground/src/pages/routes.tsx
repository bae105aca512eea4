/** Finds the page for an address. Pages that run members are loaded when they are needed. */
import type { VNode } from 'preact';
import { STORIES } from '../stories/catalogue.ts';
import { RULE_LESSONS } from '../stories/rule-lessons.ts';
import { ComparePage } from './compare-page.tsx';
import { HomePage } from './home-page.tsx';
import { RulesPage } from './rules-page.tsx';

export const SECTIONS = {
  Stories: '#/',
  Sandbox: '#/sandbox',
  Seeds: '#/seed',
  'Why this rule?': '#/why',
  'Raft or Paxos?': '#/raft-or-paxos',
};

export interface RoutedPage {
  readonly section?: keyof typeof SECTIONS;
  readonly content: VNode;
}

/** @throws Error if there is no such page, or if its code cannot be loaded */
export async function pageFor(fragment: string): Promise<RoutedPage> {
  const [path = ''] = fragment.split('?');
  const query = fragment.slice(path.length);
  if (path === '' || path === SECTIONS.Stories) return { section: 'Stories', content: <HomePage /> };
  if (path === SECTIONS['Raft or Paxos?']) return { section: 'Raft or Paxos?', content: <ComparePage /> };
  if (path === SECTIONS.Sandbox) {
    const { SandboxPage } = await import('./sandbox-page.tsx');
    return { section: 'Sandbox', content: <SandboxPage query={query} /> };
  }
  if (path === SECTIONS.Seeds) {
    const { SeedPage } = await import('./seed-page.tsx');
    return { section: 'Seeds', content: <SeedPage query={query} /> };
  }
  if (path === SECTIONS['Why this rule?']) return { section: 'Why this rule?', content: <RulesPage /> };
  const lesson = RULE_LESSONS.find(({ mutant }) => path === `#/why/${mutant}`);
  if (lesson !== undefined || path === '#/run') {
    const { LessonPage, RunPage } = await import('./run-page.tsx');
    return {
      section: 'Why this rule?',
      content: lesson ? <LessonPage lesson={lesson} /> : <RunPage query={query} />,
    };
  }
  const story = STORIES.find(({ name }) => path === `#/story/${name}`);
  if (story === undefined) throw new Error(`There is no page ${path}.`);
  const { StoryPage } = await import('./story-page.tsx');
  return { section: 'Stories', content: <StoryPage story={story} /> };
}
