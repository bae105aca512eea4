/** What the sandbox can do to the selected member: requests, faults, its clock and its links. */
import { useState } from 'preact/hooks';
import type { HandAction } from '../engine/action.ts';
import { TEXT_LENGTH_MAX } from '../engine/limits.ts';
import type { LinkCondition, ShownCluster } from '../engine/shown-cluster.ts';
import type { MemberSelection } from '../stage/ring.tsx';
import { Choice } from './choice.tsx';

type Act = (action: HandAction) => void;

const CLOCK_OPTIONS = [10, 50, 100, 200, 2_000].map((percent) => [percent, `${percent / 100}×`] as const);

const LINK_BUTTONS = {
  working: { name: 'ok', tone: 'plain', next: 'cut' },
  cut: { name: 'cut', tone: 'bad', next: 'slow' },
  slow: { name: 'slow', tone: 'warn', next: 'mend' },
} as const satisfies Record<LinkCondition, object>;

export function MemberControls({
  cluster,
  selection,
  act,
}: {
  cluster: ShownCluster;
  selection: MemberSelection;
  act: Act;
}) {
  const { place, select } = selection;
  const { condition, clockPercent } = cluster.member(place);
  const isDown = condition === 'down';
  const isPaused = condition === 'paused';
  return (
    <section aria-label="Member">
      <h2>Pick a member</h2>
      <Choice
        label="Selected member"
        value={place}
        options={cluster.members.map((each) => [each.place, `m${each.place}`])}
        choose={select}
      />
      <h3>Ask m{place}</h3>
      <RequestForm place={place} act={act} />
      <h3>Disturb m{place}</h3>
      <div class="row even">
        <button
          type="button"
          class={isDown ? '' : 'danger'}
          onClick={() => act({ kind: isDown ? 'start' : 'kill', place })}
        >
          {isDown ? 'Start' : 'Kill'}
        </button>
        <button
          type="button"
          disabled={isDown}
          onClick={() => act({ kind: isPaused ? 'resume' : 'pause', place })}
        >
          {isPaused ? 'Resume' : 'Pause'}
        </button>
        <button type="button" onClick={() => act({ kind: 'isolate', place })}>
          Cut off
        </button>
        <button type="button" onClick={() => act({ kind: 'far', place })}>
          Move far away
        </button>
        <button type="button" disabled={isDown} onClick={() => act({ kind: 'lead', place })}>
          Make leader
        </button>
      </div>
      <div class="field">
        <span>Clock</span>
        <Choice
          label="Clock"
          value={clockPercent}
          options={CLOCK_OPTIONS}
          choose={(percent) => act({ kind: 'clock', place, percent })}
        />
      </div>
      <Links cluster={cluster} place={place} act={act} />
    </section>
  );
}

function RequestForm({ place, act }: { place: number; act: Act }) {
  const [key, setKey] = useState('x');
  const [value, setValue] = useState('1');
  const write = (event: Event): void => {
    event.preventDefault();
    act({ kind: 'put', place, key, value });
    // Counting makes successive writes easy to tell apart.
    if (/^\d{1,6}$/.test(value)) setValue(`${Number(value) + 1}`);
  };
  return (
    <form onSubmit={write}>
      <div class="row">
        <input
          aria-label="Key"
          placeholder="key"
          required
          maxLength={TEXT_LENGTH_MAX}
          value={key}
          onInput={(event) => setKey(event.currentTarget.value)}
        />
        =
        <input
          aria-label="Value"
          placeholder="value"
          maxLength={TEXT_LENGTH_MAX}
          value={value}
          onInput={(event) => setValue(event.currentTarget.value)}
        />
      </div>
      <div class="row even">
        <button type="submit" class="primary">
          Write
        </button>
        <button
          type="button"
          title="Linearizable: confirmed by a majority"
          disabled={key === ''}
          onClick={() => act({ kind: 'get', place, key })}
        >
          Read
        </button>
        <button
          type="button"
          title="The member’s own copy, which may be stale"
          disabled={key === ''}
          onClick={() => act({ kind: 'peek', place, key })}
        >
          Local read
        </button>
      </div>
    </form>
  );
}

function Links({ cluster, place, act }: { cluster: ShownCluster; place: number; act: Act }) {
  const others = cluster.members.map((member) => member.place).filter((other) => other !== place);
  const cell = (from: number, to: number) => {
    const { name, tone, next } = LINK_BUTTONS[cluster.link(from, to)];
    return (
      <td key={`${from} ${to}`}>
        <button
          type="button"
          data-tone={tone}
          aria-label={`Link from m${from} to m${to}: ${name}`}
          title={`Press to ${next} it`}
          onClick={() => act({ kind: next, from, to })}
        >
          {name}
        </button>
      </td>
    );
  };
  return (
    <table class="links">
      <tbody>
        <tr>
          <td />
          {others.map((other) => (
            <th key={other} scope="col">
              m{other}
            </th>
          ))}
        </tr>
        <tr>
          <th scope="row">Link to</th>
          {others.map((other) => cell(place, other))}
        </tr>
        <tr>
          <th scope="row">Link from</th>
          {others.map((other) => cell(other, place))}
        </tr>
      </tbody>
    </table>
  );
}
