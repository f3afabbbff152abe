# Collects the pending changesets in a pull request. Once it is merged, publishes the new versions, the image and the site.
#
# Settings of the repository:
# - The secret NPM_TOKEN.
# - The variables IMAGE_REGISTRY (a host), IMAGE_NAME and IMAGE_USER, and the secret IMAGE_TOKEN. Without IMAGE_REGISTRY,
#   the image is built and tested, but not pushed.
# - GitHub Pages with the source "GitHub Actions".
name: release
on:
  push:
    branches: [main]

permissions:
  contents: read

concurrency: release

jobs:
  upgrade:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: "22"
      - name: Upgrade a cluster from the latest release
        run: |
          [ -n "$(git tag --list '@synod/cluster@*')" ] || exit 0
          npm install --prefix "$RUNNER_TEMP" @synod/cluster
          npm run build
          SYNOD_LONG=1 SYNOD_PREVIOUS="$RUNNER_TEMP/node_modules/.bin/synod" npx vitest run apps/cluster/test/rolling-upgrade

  release:
    needs: upgrade
    runs-on: ubuntu-latest
    timeout-minutes: 180
    permissions:
      contents: write
      pull-requests: write
      id-token: write
    outputs:
      published: ${{ steps.changesets.outputs.published }}
      packages: ${{ steps.changesets.outputs.publishedPackages }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: "22"
      - run: sudo .ci/system-libraries --long
      - id: changesets
        uses: changesets/action@v1
        with:
          version: npm run tool -- release:version
          publish: npm run tool -- release:publish
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          NPM_CONFIG_PROVENANCE: "true"

  # Builds at every push, so that a broken Dockerfile is noticed before a release.
  image:
    needs: release
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - run: docker build --file apps/cluster/deploy/Dockerfile --tag synod .
      - run: docker run --rm --read-only --tmpfs /tmp --cap-drop ALL synod demo --smoke
      - name: Push the image
        if: vars.IMAGE_REGISTRY != '' && contains(needs.release.outputs.packages, '"@synod/cluster"')
        env:
          REGISTRY: ${{ vars.IMAGE_REGISTRY }}
          NAME: ${{ vars.IMAGE_NAME }}
          LOGIN: ${{ vars.IMAGE_USER }}
          TOKEN: ${{ secrets.IMAGE_TOKEN }}
        run: |
          image="$REGISTRY/$NAME:$(jq --raw-output .version apps/cluster/package.json)"
          printenv TOKEN | docker login "$REGISTRY" --username "$LOGIN" --password-stdin
          docker tag synod "$image"
          docker push "$image"

  site:
    needs: release
    if: needs.release.outputs.published == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "22"
      - id: pages
        uses: actions/configure-pages@v5
      - run: npm test -- docs
      - name: Build the pages again for the path under which they are served
        env:
          BASE: ${{ steps.pages.outputs.base_path }}/
        run: node .config/pm.mjs --dir docs exec vitepress build --base "$BASE"
      - uses: actions/upload-pages-artifact@v3
        with:
          path: docs/.vitepress/dist
      - id: deploy
        uses: actions/deploy-pages@v4
