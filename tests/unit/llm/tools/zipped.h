// Small office documents for tests: a zip archive in memory, from the texts of its parts.
#ifndef TESTS_UNIT_LLM_TOOLS_ZIPPED_H
#define TESTS_UNIT_LLM_TOOLS_ZIPPED_H

#include <stdlib.h>
#include <string.h>

#include <zip.h>

#include "core/bytes.h"
#include "core/check.h"

struct zipped_part {
    const char *name;
    struct slice text;
};

// `packed`: by deflate; otherwise as they are. The caller frees the bytes.
static inline struct slice zipped(const struct zipped_part *parts, size_t count, bool packed)
{
    zip_error_t error;
    zip_error_init(&error);
    zip_source_t *source = zip_source_buffer_create(NULL, 0, 0, &error);
    check(source);
    zip_source_keep(source);
    zip_t *zip = zip_open_from_source(source, ZIP_TRUNCATE, &error);
    check(zip);
    for (size_t i = 0; i < count; i++) {
        zip_source_t *part = zip_source_buffer(zip, parts[i].text.data, parts[i].text.size, 0);
        const zip_int64_t at = zip_file_add(zip, parts[i].name, part, ZIP_FL_ENC_UTF_8 | ZIP_FL_OVERWRITE);
        check(part && at >= 0);
        check(zip_set_file_compression(zip, (zip_uint64_t)at, packed ? ZIP_CM_DEFLATE : ZIP_CM_STORE, 0) == 0);
    }
    check(zip_close(zip) == 0 && zip_source_open(source) == 0);
    zip_source_seek(source, 0, SEEK_END);
    const size_t size = (size_t)zip_source_tell(source);
    zip_source_seek(source, 0, SEEK_SET);
    uint8_t *bytes = malloc(size + 1);
    check(bytes && zip_source_read(source, bytes, size) == (zip_int64_t)size);
    zip_source_close(source);
    zip_source_free(source);
    return (struct slice){bytes, size};
}

#endif
