/** Line drawings on a grid of 16. */

const PATHS = {
  overview: 'M1.5 8.5h3l2-5.5 3 10 2-4.5h3',
  load: 'M2.5 4h11M2.5 8h7M2.5 12h3',
  key: 'M7.2 8.8 13.5 2.5M11.5 4.5l2 2M8 11a3 3 0 1 1-6 0 3 3 0 0 1 6 0',
  watch: 'M1.5 8Q4 3.5 8 3.5T14.5 8Q12 12.5 8 12.5T1.5 8M10 8a2 2 0 1 1-4 0 2 2 0 0 1 4 0',
  clock: 'M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0M8 4.5V8l2.5 1.5',
  lock: 'M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2M8 10v1',
  services: 'M2 2.5h12V7H2zM2 9.5h12V14H2zM4.5 4.75h1M4.5 11.75h1',
  tree: 'M2 2h5v3H2zM9 6.5h5v3H9zM9 11.5h5v3H9zM4.5 5v8H9M4.5 8H9',
  groups: 'M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3',
  queue: 'M2 4v8M5 4v8M8 4v8M10.5 8h4M12.5 6l2 2-2 2',
  topic: 'M1.5 8h13M5 8l4-5h5.5M5 8l4 5h5.5',
  calendar: 'M2.5 3.5h11v10h-11zM2.5 6.5h11M5.5 2v3M10.5 2v3',
  database: 'M13 4A5 2 0 1 1 3 4a5 2 0 0 1 10 0v8a5 2 0 0 1-10 0V4M3 8a5 2 0 0 0 10 0',
  user: 'M11 5a3 3 0 1 1-6 0 3 3 0 0 1 6 0M2.5 14a5.5 3.5 0 0 1 11 0',
  download: 'M8 2v8M5 7l3 3 3-3M2.5 11v3h11v-3',
  scheme: 'M13.5 9.5A5.8 5.8 0 1 1 6.5 2.5a5 5 0 0 0 7 7',
  leave: 'M6 2.5H2.5v11H6M6.5 8H14M11 5l3 3-3 3',
  menu: 'M2.5 4h11M2.5 8h11M2.5 12h11',
  open: 'M6 4l4 4-4 4',
  leaf: 'M4 2.5h5l3 3v8H4zM9 2.5v3h3',
  good: 'M14.5 8a6.5 6.5 0 1 1-13 0 6.5 6.5 0 0 1 13 0M5.2 8.2l2 2L11 6',
  warn: 'M8 2l6.5 11.5h-13zM8 6.5V9M8 11.3v.1',
  bad: 'M14.5 8a6.5 6.5 0 1 1-13 0 6.5 6.5 0 0 1 13 0M8 4.5v4M8 11v.1',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
