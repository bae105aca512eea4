/** The frame around all views: navigation, the state of the cluster, and the visitor. */
import logo from '@synod/theme/logo.svg';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { OverviewFacts, VisitFacts } from '../api/calls.ts';
import { diagnose } from '../glance/diagnosis.ts';
import { linkTo, useAddress } from '../page/address.ts';
import { switchScheme } from '../page/colour-scheme.ts';
import { useAnswer } from '../page/live-answer.ts';
import { useOverview } from '../page/live-overview.ts';
import { call, setToken, useNeedsSignIn } from '../page/member-calls.ts';
import { Badge, Loaded, Notice } from '../parts/blocks.tsx';
import { Icon } from '../parts/icon.tsx';
import { SignIn } from './sign-in.tsx';
import { type ListedView, VIEWS } from './view-list.ts';

const VISIT_INTERVAL_MS = 30_000;
const OVERVIEW_INTERVAL_MS = { shown: 2_000, inBackground: 6_000 };
const HEALTH_WORDS = { good: 'Healthy', warn: 'Degraded', bad: 'Failing' };

export function App() {
  return useNeedsSignIn() ? <SignIn /> : <Visit />;
}

function Visit() {
  const visit = useAnswer('visit', {}, VISIT_INTERVAL_MS);
  return visit.answer ? (
    <Frame visit={visit.answer} />
  ) : (
    <main>
      <Loaded from={visit}>{() => null}</Loaded>
    </main>
  );
}

function Frame({ visit }: { readonly visit: VisitFacts }) {
  const { view, query } = useAddress();
  const views = VIEWS.filter(({ name, isOptional, isOnlyAtMembers }) =>
    isOptional ? visit.optionalViews.includes(name) : !(isOnlyAtMembers && visit.isObserver),
  );
  const current = views.find(({ name }) => name === view) ?? views[0]!;
  const { answer: overview, problem } = useOverview(
    OVERVIEW_INTERVAL_MS[current.showsOverview ? 'shown' : 'inBackground'],
  );
  const [finding] = overview && !problem ? diagnose(overview) : [];
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    document.title = `${current.title} · ${visit.memberName} · Synod`;
    scrollTo(0, 0);
  }, [current, visit.memberName]);
  return (
    <div class="frame">
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <header class="sidebar">
        <div class="brand">
          <img src={logo} alt="" />
          Synod
          {finding && <Badge tone={finding.tone}>{HEALTH_WORDS[finding.tone]}</Badge>}
          {problem && <Badge tone="bad">Offline</Badge>}
        </div>
        <Menu views={views} current={current} />
        <VisitorCorner visit={visit} />
      </header>
      <main ref={main} tabIndex={-1} class="stack">
        {problem && (
          <Silent
            name={visit.memberName}
            overview={overview}
            reason={problem.status === 0 ? undefined : problem.message}
          />
        )}
        {finding?.tone === 'bad' && current !== views[0] && <Notice {...finding} />}
        <div class={problem ? 'stack stale' : 'stack'}>
          <current.View visit={visit} overview={overview} query={query} />
        </div>
      </main>
    </div>
  );
}

function Menu({ views, current }: { readonly views: readonly ListedView[]; readonly current: ListedView }) {
  // Only on a narrow screen does the menu close.
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="menu-button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <Icon name="menu" />
        Menu
      </button>
      <nav class="menu" aria-label="Views">
        {views.map((view, at) => (
          <>
            {view.section !== views[at - 1]?.section && <small>{view.section}</small>}
            <a
              href={linkTo(view.name)}
              aria-current={view === current && 'page'}
              onClick={() => setOpen(false)}
            >
              <Icon name={view.icon} />
              {view.title}
            </a>
          </>
        ))}
      </nav>
    </>
  );
}

function VisitorCorner({ visit: { memberName, user, mayEdit } }: { readonly visit: VisitFacts }) {
  const forget = (): void => setToken(undefined);
  return (
    <div class="visitor">
      <p>
        <strong>{user === undefined ? `Member ${memberName}` : `${user} at ${memberName}`}</strong>
        <small class="muted">{mayEdit ? 'Editing allowed' : 'Read-only'}</small>
      </p>
      <button type="button" aria-label="Light or dark" title="Light or dark" onClick={switchScheme}>
        <Icon name="scheme" />
      </button>
      {user !== undefined && (
        <button
          type="button"
          aria-label="Sign out"
          title="Sign out"
          onClick={() => call('signOut', {}).then(forget, forget)}
        >
          <Icon name="leave" />
        </button>
      )}
    </div>
  );
}

/** The member that served the page is gone. Others may still be there. */
function Silent({
  name,
  overview,
  reason,
}: {
  readonly name: string;
  readonly overview: OverviewFacts | undefined;
  readonly reason: string | undefined;
}) {
  const others = (overview?.members ?? []).filter(
    (member) => member.name !== name && member.vitals?.dashboardUrl,
  );
  return (
    <Notice
      tone="bad"
      fact={reason ?? `${name} does not answer.`}
      advice="The page shows what it last knew, and keeps trying."
    >
      {others.map((member) => (
        <a href={`${member.vitals!.dashboardUrl}/${location.hash}`}>Open {member.name}</a>
      ))}
    </Notice>
  );
}
