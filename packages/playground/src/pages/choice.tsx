/** A row of buttons of which one is chosen. */

interface ChoiceProps<Value> {
  readonly label: string;
  readonly value: Value;
  readonly options: readonly (readonly [value: Value, name: string])[];
  readonly choose: (value: Value) => void;
}

export const PROTOCOL_OPTIONS = [
  ['raft', 'Raft'],
  ['paxos', 'Multi-Paxos'],
  ['both', 'Both'],
] as const;

export function Choice<Value>({ label, value, options, choose }: ChoiceProps<Value>) {
  return (
    <fieldset class="choice" aria-label={label}>
      {options.map(([option, name]) => (
        <button
          key={name}
          type="button"
          id={`${label}-${option}`.replaceAll(' ', '-')}
          aria-pressed={option === value}
          onClick={() => choose(option)}
        >
          {name}
        </button>
      ))}
    </fieldset>
  );
}
