// Version report, for `version` and a bug report.
#ifndef TOOLS_VERSION_H
#define TOOLS_VERSION_H

#include <jansson.h>

json_t *version_json(void);  // docs/reference/json.md, version

#endif
