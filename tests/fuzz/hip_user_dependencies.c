// A kernel's dependency list: some valid entries, and then any bytes. Its paths stay in the working folder.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "hip/user/formats/dependencies.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text;
    size_t length;
    FILE *to = open_memstream(&text, &length);
    check(to);
    for (size_t i = 0; i <= size % 3; i++) kernel_dependency_write(to, KERNEL_DEPENDS_ON_HEADER, "missing.h");
    const size_t valid = (size_t)ftell(to);
    for (size_t i = 0; i < size; i++) fputc(data[i] == '/' ? '_' : data[i], to);
    check(fclose(to) == 0);
    uint8_t *bytes = memcpy(malloc(length), text, length);  // so that ASan sees their end
    const size_t found = kernel_dependencies_check((struct slice){bytes, length});
    check(found <= length && (found == valid + 1) == (size && !data[0]));
    free(bytes);
    free(text);
    return 0;
}
