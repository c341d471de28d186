export const sleep = (milliseconds: number): Promise<undefined> => new Promise((resolve) => setTimeout(resolve, milliseconds, undefined))

/** How long an alert waits for each of its details, in milliseconds. At an offline site, some never arrive. */
const detailTimeout = 1500

/** Returns a result, or undefined if it fails or is late. */
export const optional = <T>(request: Promise<T> | undefined): Promise<T | undefined> =>
  Promise.race([request?.catch(() => undefined), sleep(detailTimeout)])
