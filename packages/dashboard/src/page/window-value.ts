/** Facts of the browser as state of a component. */
import { useLayoutEffect, useState } from 'preact/hooks';

/** Reads the value again whenever the window gets the event. */
export function useWindowValue<Value>(event: string, read: () => Value): Value {
  const [value, setValue] = useState(read);
  useLayoutEffect(() => {
    const update = (): void => setValue(read());
    addEventListener(event, update);
    return () => removeEventListener(event, update);
  }, [event, read]);
  return value;
}

const isVisible = (): boolean => !document.hidden;

export function useIsVisible(): boolean {
  return useWindowValue('visibilitychange', isVisible);
}
