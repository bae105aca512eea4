/** For work that runs beside other work. Node would end the process if it failed before it is awaited. */
export function awaitedLater<Result>(work: Promise<Result>): Promise<Result> {
  work.catch(() => {});
  return work;
}
