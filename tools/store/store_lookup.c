#include "tools/store/store_lookup.h"

#include <string.h>

#include "tools/cli/client.h"

json_t *store_lookup_find(struct call *call, const char *name)
{
    json_t *text = json_string(name);
    if (!text) return NULL;  // no text, so no name
    return client_ask_quietly(call->home, "store_show", json_pack("{s:o}", "object", text), CLIENT_PATIENCE_MS);
}

bool store_lookup_is(const json_t *object, const char *name, const char *what)
{
    size_t i;
    json_t *claim;
    json_array_foreach(json_object_get(object, "names"), i,
                       claim) if (strcmp(field_text(claim, "name", ""), name) == 0 &&
                                  strcmp(field_text(claim, "what", ""), what) == 0) return true;
    return false;
}
