# The manual as a site: `mkdocs build --strict` or `mkdocs serve`, with the package mkdocs-material. It loads nothing from
# other servers. `./run-tests --only site` installs both, and builds it.
site_name: mycel
site_description: A peer-to-peer mesh for kernels, programs and training jobs
site_dir: zig-out/site
use_directory_urls: false
hooks: [build/site_markdown.py]
theme:
  name: material
  font: false
  features: [navigation.sections, navigation.footer, content.code.copy, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: green}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: green}
markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 2, slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}}
validation: {omitted_files: warn, absolute_links: warn, unrecognized_links: warn, anchors: warn}
nav:
  - Start: [README.md, install.md, tutorial.md, glossary.md]
  - Machines: [mesh.md, cluster.md, lending.md, store.md, inspect.md, placement.md]
  - Jobs: [jobs.md, shells.md, files.md, torchrun.md, network.md, together.md]
  - Programs: [tasks.md, python.md, tables.md, c.md]
  - GPU code: [kernels.md, arrays.md, cc.md]
  - Language models: [models.md, data.md, public.md, record.md, serve.md, api.md]
  - About mycel: [design.md, performance.md, limits.md, variables.md, upgrades.md]
  - Reference: [reference/commands.md, reference/troubles.md, reference/json.md]
  - Specifications:
      - specs/README.md
      - specs/security.md
      - specs/wire-format.md
      - specs/messages.md
      - specs/announcements.md
      - specs/spools.md
      - specs/array-protocol.md
      - specs/run-format.md
      - specs/record-format.md
      - specs/record-check.md
      - specs/replay.md
      - specs/public-runs.md
      - specs/receipts.md
      - specs/numerics.md
