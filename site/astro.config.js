// The settings of the manual's site. `npm run docs` writes src/content and public from the repository, and then runs Astro.
import { satteri } from '@astrojs/markdown-satteri';
import starlight from '@astrojs/starlight';
import { defineConfig, passthroughImageService } from 'astro/config';
import site from './src/content/site.json' with { type: 'json' };

const diagrams = {
  name: 'diagrams',
  hooks: { 'astro:config:setup': ({ injectScript }) => injectScript('page', "import '/src/diagrams.js';") },
};

export default defineConfig({
  base: site.base,
  image: { service: passthroughImageService() },
  // Smart punctuation would turn the two hyphens of a flag into a dash.
  markdown: { processor: satteri({ features: { smartPunctuation: false } }) },
  integrations: [
    starlight({
      title: 'Synod',
      logo: { src: '../packages/theme/logo.svg' },
      customCss: ['./src/style.css'],
      sidebar: [{ label: 'Playground', link: '/playground/' }, ...site.navigation],
    }),
    diagrams,
  ],
});
