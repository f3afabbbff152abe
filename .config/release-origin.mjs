// Refuses to publish unless the remote `origin` names the repository's web site, from which the packages' links are made.
import { originUrl, repositorySite, say } from './pm.mjs';

const site = repositorySite() ?? 'no repository';
// The host of an SSH remote can be any alias from ~/.ssh/config, so only GitHub's own name is accepted there.
const isWebSite = originUrl().startsWith('https://') || /^https:\/\/github\.com\/[^/]+\/[^/]+$/.test(site);

if (!isWebSite) {
  say(`the packages would link to ${site}, because the remote origin is not a web address. It may be an SSH alias.
Set the web address, and keep the present one for pushing:
  git remote set-url --push origin "$(git remote get-url origin)"
  git remote set-url origin https://github.com/OWNER/NAME`);
  process.exitCode = 1;
}
