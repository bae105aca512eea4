/** The address of a server of Consul's API, as users write it. */

const PORT = '8500';

/** Undefined: the text is neither HOST:PORT nor a URL. */
export function consulUrl(text: string): URL | undefined {
  const withScheme = /^https?:\/\//.test(text) ? text : `http://${text}`;
  if (!URL.canParse(withScheme)) return undefined;
  const url = new URL(withScheme);
  if (url.port === '' && !/:\d+$/.test(url.host) && url.protocol === 'http:') url.port = PORT;
  return url.hostname === '' || url.pathname !== '/' ? undefined : url;
}
