// The chat page, embedded by the build (build/page.zig, from llm/node/serve/page/) in the same forms as
// node/look/http_page.h.
#ifndef LLM_NODE_SERVE_HTTP_CHAT_PAGE_H
#define LLM_NODE_SERVE_HTTP_CHAT_PAGE_H

#include <stdint.h>

extern const char chat_html[], chat_gzip[], chat_policy[];  // the policy ends with NUL
extern const uint64_t chat_html_size, chat_gzip_size;

#endif
