// Advice for clients with a wrong base URL: if an unknown path ends like one of a known API, that reveals the client's
// API, and so the base URL that it needs. Pure.
#ifndef LLM_NODE_SERVE_HTTP_BASE_URL_H
#define LLM_NODE_SERVE_HTTP_BASE_URL_H

#include "llm/api/dialect.h"

// The client's dialect; NULL: the path doesn't reveal it, and `advice` lists all base URLs. `host`: from the request,
// without a scheme.
const struct dialect *base_url_advise(const char *path, const char *host, char advice[192]);

#endif
