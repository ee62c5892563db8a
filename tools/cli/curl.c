#include "tools/cli/curl.h"

#include <stdlib.h>
#include <string.h>

#include "core/library.h"
#include "tools/cli/client.h"

bool curl_client_open(struct curl_client *c)
{
    CURL *(*init)(void) = NULL;
    void *library =
        library_open_apart((const char *const[]){"libcurl.so.4", "libcurl-gnutls.so.4", "libcurl.so", NULL});
    *c = (struct curl_client){0};
    if (library && library_find(library, "curl_easy_init", &init) &&
        library_find(library, "curl_easy_setopt", &c->setopt) &&
        library_find(library, "curl_easy_perform", &c->perform) &&
        library_find(library, "curl_easy_getinfo", &c->getinfo) &&
        library_find(library, "curl_easy_reset", &c->reset) &&
        library_find(library, "curl_easy_cleanup", &c->cleanup) &&
        library_find(library, "curl_easy_strerror", &c->strerror))
        c->handle = init();
    return c->handle;
}

// The library stays: it may have set things up that outlive it.
void curl_client_close(struct curl_client *c)
{
    if (c->handle) c->cleanup(c->handle);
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
    c->reset(c->handle);
    c->setopt(c->handle, CURLOPT_URL, url);
    // libcurl before 7.85 ignores CURLOPT_PROTOCOLS_STR, and would follow a redirect from https to http.
    c->setopt(c->handle, CURLOPT_PROTOCOLS,
              (long)(CURLPROTO_HTTPS | (strncmp(url, "http:", 5) == 0 ? CURLPROTO_HTTP : 0)));
    c->setopt(c->handle, CURLOPT_USERAGENT, "mycel");
    c->setopt(c->handle, CURLOPT_NOSIGNAL, 1L);
    c->setopt(c->handle, CURLOPT_NOPROGRESS, 0L);
    c->setopt(c->handle, CURLOPT_XFERINFOFUNCTION, is_interrupted);
    if (bundle && *bundle) c->setopt(c->handle, CURLOPT_CAINFO, bundle);
}
