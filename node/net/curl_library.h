// The functions of libcurl, which is loaded only when a command or a lent server needs it. It stays loaded, since it
// may have set things up that outlive it. Any thread.
#ifndef NODE_NET_CURL_LIBRARY_H
#define NODE_NET_CURL_LIBRARY_H

#include <curl/curl.h>
#include <stdbool.h>

struct curl_library {
    __typeof__(curl_easy_init) *easy_init;
    __typeof__(curl_easy_cleanup) *easy_cleanup;
    __typeof__(curl_easy_pause) *easy_pause;
    __typeof__(curl_easy_perform) *easy_perform;
    __typeof__(curl_easy_reset) *easy_reset;
    __typeof__(curl_easy_strerror) *easy_strerror;
    CURLcode (*easy_setopt)(CURL *, CURLoption, ...);
    CURLcode (*easy_getinfo)(CURL *, CURLINFO, ...);
    __typeof__(curl_slist_append) *slist_append;
    __typeof__(curl_slist_free_all) *slist_free_all;
    // ---- only `with_multi` ----
    __typeof__(curl_multi_init) *multi_init;
    __typeof__(curl_multi_cleanup) *multi_cleanup;
    __typeof__(curl_multi_add_handle) *multi_add_handle;
    __typeof__(curl_multi_remove_handle) *multi_remove_handle;
    __typeof__(curl_multi_perform) *multi_perform;
    __typeof__(curl_multi_info_read) *multi_info_read;
    __typeof__(curl_multi_poll) *multi_poll;
    __typeof__(curl_multi_wakeup) *multi_wakeup;
    CURLMcode (*multi_setopt)(CURLM *, CURLMoption, ...);
};

// False: libcurl isn't installed, or `with_multi` it is older than 7.68.
bool curl_library_open(struct curl_library *l, bool with_multi);

#endif
