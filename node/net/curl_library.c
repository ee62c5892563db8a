#include "node/net/curl_library.h"

#include <stddef.h>

#include "core/library.h"

#define SYMBOL(name)                                       \
    {                                                      \
        "curl_" #name, offsetof(struct curl_library, name) \
    }

static const struct {
    const char *name;
    size_t at;
} symbols[] = {
    SYMBOL(easy_init),        SYMBOL(easy_cleanup),        SYMBOL(easy_pause),    SYMBOL(easy_perform),
    SYMBOL(easy_reset),       SYMBOL(easy_strerror),       SYMBOL(easy_setopt),   SYMBOL(easy_getinfo),
    SYMBOL(slist_append),     SYMBOL(slist_free_all),      SYMBOL(multi_init),    SYMBOL(multi_cleanup),
    SYMBOL(multi_add_handle), SYMBOL(multi_remove_handle), SYMBOL(multi_perform), SYMBOL(multi_info_read),
    SYMBOL(multi_poll),       SYMBOL(multi_wakeup),        SYMBOL(multi_setopt),
};

bool curl_library_open(struct curl_library *l, bool with_multi)
{
    void *handle = library_open_apart((const char *const[]){"libcurl.so.4", "libcurl-gnutls.so.4", "libcurl.so", NULL});
    for (size_t i = 0; handle && i < sizeof symbols / sizeof *symbols; i++) {
        const bool is_needed = with_multi || symbols[i].at < offsetof(struct curl_library, multi_init);
        if (!library_find(handle, symbols[i].name, (char *)l + symbols[i].at) && is_needed) return false;
    }
    return handle;
}
