// Reads an office document from the texts of its parts, for tests of what it gives and what is left out.
#ifndef TESTS_UNIT_LLM_TOOLS_OFFICE_H
#define TESTS_UNIT_LLM_TOOLS_OFFICE_H

#include "unit/llm/tools/read_as.h"
#include "unit/llm/tools/zipped.h"

#define OFFICE                 "http://schemas.openxmlformats.org/officeDocument/2006/relationships/"
#define LINKS(inner)           "<Relationships>" inner "</Relationships>"
#define LINK(id, type, target) "<Relationship Id='" id "' Type='" OFFICE type "' Target='" target "'/>"

static struct source_summary summary;
static char why[SOURCE_WHY];

static inline enum core_err read_parts(const char *const parts[][2], const struct columns_choice *choice)
{
    struct zipped_part all[16];
    size_t count = 0;
    for (; parts[count][0]; count++) all[count] = (struct zipped_part){parts[count][0], slice_of(parts[count][1])};
    const struct slice bytes = zipped(all, count, true);
    const struct source_options options = {.columns = choice ? *choice : (struct columns_choice){0}};
    const enum core_err err = read_bytes_as("a", bytes, NULL, &options, &summary, why);
    free((void *)bytes.data);
    return err;
}

static inline void gives(const char *const parts[][2], const char *expected)
{
    const enum core_err err = read_parts(parts, NULL);
    assert_string_equal(why, "");
    assert_int_equal(err, CORE_ERR_OK);
    assert_string_equal(read_as, expected);
}

static inline void leaves_out(const char *expected)
{
    char told[SOURCE_WHY];
    left_out_tell(&summary.left_out, NULL, told, sizeof told);
    assert_string_equal(told, expected);
}

#endif
