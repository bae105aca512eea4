// Draws the diagrams of a page. Mermaid is large, so only pages with diagrams load it.
if (document.querySelector('.mermaid')) {
  const { default: mermaid } = await import('mermaid');
  mermaid.initialize({ startOnLoad: false, theme: 'neutral' });
  await mermaid.run();
}
