#include "node/net/curl_library.h"

#include <stddef.h>

#include "core/library.h"

#define FIND(name) library_find(handle, "curl_" #name, &l->name)

bool curl_library_open(struct curl_library *l, bool with_multi)
{
    void *handle = library_open_apart((const char *const[]){"libcurl.so.4", "libcurl-gnutls.so.4", "libcurl.so", NULL});
    const bool has_easy = handle && FIND(easy_init) && FIND(easy_cleanup) && FIND(easy_pause) && FIND(easy_perform) &&
                          FIND(easy_reset) && FIND(easy_strerror) && FIND(easy_setopt) && FIND(easy_getinfo) &&
                          FIND(slist_append) && FIND(slist_free_all);
    if (!has_easy || !with_multi) return has_easy;
    return FIND(multi_init) && FIND(multi_cleanup) && FIND(multi_add_handle) && FIND(multi_remove_handle) &&
           FIND(multi_perform) && FIND(multi_info_read) && FIND(multi_poll) && FIND(multi_wakeup) && FIND(multi_setopt);
}
