/** The field for a seed. */

export function SeedField({ seed, choose }: { seed: number; choose: (seed: number) => void }) {
  return (
    <label class="field">
      <span>Seed</span>
      <input
        id="seed"
        type="number"
        required
        min={0}
        max={Number.MAX_SAFE_INTEGER}
        defaultValue={seed}
        onChange={({ currentTarget }) =>
          currentTarget.reportValidity() && choose(currentTarget.valueAsNumber)
        }
      />
    </label>
  );
}
