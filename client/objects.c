// Functions of client/mycel.h for stored objects. Their bytes go through a memfd, which the peer reads or writes.
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/explain.h"
#include "client/frame.h"
#include "client/json_field.h"
#include "client/memory.h"
#include "client/mycel.h"

enum { COPIES = 2, HEX_SIZE = 2 * CORE_HASH_SIZE + 1 };

// {"verb":VERB,KEY:TEXT,"copies":COPIES}; NULL: out of memory.
static char *request_text(const char *verb, const char *key, const char *text, uint32_t copies)
{
    const size_t size = 6 * strlen(text) + 128;
    char *json = malloc(size);
    if (!json) return NULL;
    size_t used = (size_t)snprintf(json, size, "{\"verb\":\"%s\",\"%s\":\"", verb, key);
    for (const char *p = text; *p; p++) {
        const unsigned char c = (unsigned char)*p;
        if (c < 0x20 || c == '"' || c == '\\')
            used += (size_t)snprintf(json + used, size - used, "\\u%04x", c);
        else
            json[used++] = *p;
    }
    snprintf(json + used, size - used, "\",\"copies\":%u}", copies);
    return json;
}

static int ask_with_file(struct mycel *m, char *json, int file, void (*line)(void *context, const char *json),
                         void *context)
{
    if (!json) return explain(MYCEL_NO_MEMORY, "out of memory");
    const int err = mycel_command(m, json, file, line, context);
    free(json);
    return err;
}

static void keep_hash(void *context, const char *json)
{
    char hex[HEX_SIZE + 8];  // json_field_text leaves room for a character
    if (json_field_text(json, "object", hex, sizeof hex)) memcpy(context, hex, HEX_SIZE);
}

int mycel_put(struct mycel *m, const char *name, const void *data, size_t bytes, uint32_t copies, uint8_t object[32])
{
    if (!m || !name || (bytes && !data)) return explain(MYCEL_USAGE, "mycel_put needs a connection, a name and data");
    char hex[HEX_SIZE] = "";
    const int file = frame_data_file((struct slice){data, bytes});
    if (file < 0) return explain(MYCEL_NO_MEMORY, "out of memory for %zu bytes: %s", bytes, strerror(errno));
    const int err =
        ask_with_file(m, request_text("store_put", "name", name, copies ? copies : COPIES), file, keep_hash, hex);
    close(file);
    if (err) return err;
    uint8_t hash[CORE_HASH_SIZE];
    if (!hex_decode(hash, sizeof hash, hex))
        return explain(MYCEL_UNSUPPORTED, "the peer didn't return the object's hash");
    if (object) memcpy(object, hash, sizeof hash);
    return MYCEL_OK;
}

int mycel_get(struct mycel *m, const char *object, void **data, size_t *bytes)
{
    if (!m || !object || !data || !bytes)
        return explain(MYCEL_USAGE, "mycel_get needs a connection, an object and places for data and size");
    *data = NULL;
    *bytes = 0;
    const int file = memfd_create("mycel-object", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (file < 0) return explain(MYCEL_NO_MEMORY, "cannot allocate memory: %s", strerror(errno));
    int err = ask_with_file(m, request_text("store_get", "object", object, COPIES), file, NULL, NULL);
    if (!err) err = memory_adopt(file, data, bytes);
    if (err) close(file);
    return err;
}
