#include "tools/cli/curl.h"

#include <stdlib.h>
#include <string.h>

#include "tools/cli/client.h"

bool curl_client_open(struct curl_client *c)
{
    *c = (struct curl_client){0};
    if (curl_library_open(&c->library, false)) c->handle = c->library.easy_init();
    return c->handle;
}

void curl_client_close(struct curl_client *c)
{
    if (c->handle) c->library.easy_cleanup(c->handle);
    c->handle = NULL;
}

static int is_interrupted(void *context, curl_off_t all, curl_off_t now, curl_off_t out, curl_off_t sent)
{
    (void)context, (void)all, (void)now, (void)out, (void)sent;
    return client_interrupted();
}

void curl_client_begin(struct curl_client *c, const char *url)
{
    const char *bundle = getenv("CURL_CA_BUNDLE");
    c->library.easy_reset(c->handle);
    c->library.easy_setopt(c->handle, CURLOPT_URL, url);
    // libcurl before 7.85 ignores CURLOPT_PROTOCOLS_STR, and would follow a redirect from https to http.
    c->library.easy_setopt(c->handle, CURLOPT_PROTOCOLS,
                           (long)(CURLPROTO_HTTPS | (strncmp(url, "http:", 5) == 0 ? CURLPROTO_HTTP : 0)));
    c->library.easy_setopt(c->handle, CURLOPT_USERAGENT, "mycel");
    c->library.easy_setopt(c->handle, CURLOPT_NOSIGNAL, 1L);
    c->library.easy_setopt(c->handle, CURLOPT_NOPROGRESS, 0L);
    c->library.easy_setopt(c->handle, CURLOPT_XFERINFOFUNCTION, is_interrupted);
    if (bundle && *bundle) c->library.easy_setopt(c->handle, CURLOPT_CAINFO, bundle);
}
