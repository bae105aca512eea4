/** "Why this rule?": the rules that can be switched off. This page loads no core. */
import { RULE_LESSONS } from '../stories/rule-lessons.ts';
import { PROTOCOL_OPTIONS } from './choice.tsx';

export function RulesPage() {
  return (
    <div class="article">
      <header>
        <h1>Why this rule?</h1>
        <p class="lead">
          Switch off one rule of Raft or Paxos. Your browser then tries every order of events in a small
          cluster of Synod’s real cores, and shows the shortest run that loses a write.
        </p>
      </header>
      {PROTOCOL_OPTIONS.filter(([protocol]) => protocol !== 'both').map(([protocol, title]) => (
        <section key={protocol}>
          <h2>{title}</h2>
          <div class="tiles">
            {RULE_LESSONS.filter(({ scenario }) => scenario.startsWith(protocol)).map(
              ({ mutant, rule, doubt }) => (
                <a key={mutant} class="tile card" href={`#/why/${mutant}`}>
                  <h3>{rule}</h3>
                  <p class="grow muted">{doubt}</p>
                  <span class="pill">Switch it off</span>
                </a>
              ),
            )}
          </div>
        </section>
      ))}
    </div>
  );
}
