// The units that a program's constructors register, and their variables.
//
// A plugin's unit retires in dlclose, but the plugin's destructors may still launch its kernels. They have ended when
// the next unit is registered. The unit then counts as unloaded, and is closed once no queued launch needs it.
// Units also retire at the process's exit. Those stay loaded, and later exit handlers may use them.
#include "hip/toolkit/host.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#include "hip/toolkit/host_lists.h"
#include "hip/toolkit/host_memory.h"
#include "hip/user/ir/module.h"

static bool has_unloaded_units;

static const char *read_text(struct reader *r)
{
    const struct slice text = read_slice(r, UINT32_MAX);
    return text.size ? (const char *)text.data : "";
}

// Reads their number, and allocates them.
static void *read_list(struct reader *r, uint32_t *count, size_t size)
{
    *count = read_u32(r);
    void *all = calloc((size_t)*count + 1, size);
    r->failed |= !all;
    if (!all) *count = 0;
    return all;
}

static void read_kernel(struct reader *r, struct host_kernel *k)
{
    k->mangled = read_text(r);
    k->name = read_text(r);
    k->module = read_text(r);
    k->is_native = !r->failed && strstr(k->module, "\n" MODULE_NATIVE);
    k->shared = read_u32(r);
    k->dynamic_limit = KERNEL_FIXED_SHARED_MAX - k->shared;
    k->has_dynamic_memory = read_u8(r);
    k->argument_count = read_u32(r);
    k->argument_sizes = (struct slice){r->data + r->at, 4 * (size_t)k->argument_count};
    for (uint32_t i = 0; i < k->argument_count; i++) (void)read_u32(r);
    k->parameter_count = read_u32(r);
    for (struct host_parameter *p = k->parameters; p < k->parameters + k->parameter_count; p++) {
        p->source = read_u8(r);
        p->index = read_u32(r);
        p->offset = read_u32(r);
        p->size = read_u32(r);
    }
}

// The unit is part of the program, so only its version is in doubt.
static bool read_unit(const void *bytes, struct host_unit *u)
{
    struct reader r = reader_over(bytes, 8);
    if (read_u32(&r) != UNIT_MAGIC) return false;
    const size_t size = read_u32(&r);
    if (!(u->bytes = malloc(size))) return false;
    r = reader_over(memcpy(u->bytes, (const uint8_t *)bytes + 8, size), size);
    u->program = read_text(&r);
    u->compiler = read_text(&r);
    u->arrays = read_list(&r, &u->array_count, sizeof *u->arrays);
    for (uint32_t i = 0; i < u->array_count; i++) {
        u->arrays[i].size = read_u64(&r);
        u->arrays[i].prints = read_u8(&r);
        u->arrays[i].first = read_slice(&r, UINT32_MAX);
    }
    u->variables = read_list(&r, &u->variable_count, sizeof *u->variables);
    for (uint32_t i = 0; i < u->variable_count; i++) {
        u->variables[i].mangled = read_text(&r);
        u->variables[i].array = read_u32(&r);
        u->variables[i].offset = read_u64(&r);
        u->variables[i].size = read_u64(&r);
    }
    u->kernels = read_list(&r, &u->kernel_count, sizeof *u->kernels);
    for (uint32_t i = 0; i < u->kernel_count; i++) read_kernel(&r, &u->kernels[i]);
    return reader_finished(&r);
}

// It takes no lock, since exit() calls it, too.
void mycel_host_retire(void *unit)
{
    struct host_unit *u = unit;
    if (u) u->has_retired = true;
}

// The base of the program or shared library at that address; NULL: none lies there.
static const void *object_at(const void *address)
{
    Dl_info found;
    return dladdr(address, &found) ? found.dli_fbase : NULL;
}

// The new object may lie at the addresses of an unloaded one.
static void forget_unloaded_names(struct host *h, const void *new_object)
{
    for (struct host_unit *u = h->units; u; u = u->next) {
        if (!u->has_retired || u->is_unloaded) continue;
        const bool is_loaded = u->object != new_object && object_at(u->object) == u->object;
        if (is_loaded) continue;
        u->is_unloaded = has_unloaded_units = true;
        u->variable_count = 0;
        for (uint32_t i = 0; i < u->kernel_count; i++) u->kernels[i].handle = NULL;
    }
}

static void close_unit(struct host_unit *u)
{
    for (struct host_kernel *k = u->kernels; k < u->kernels + u->kernel_count; k++) {
        for (int variant = 0; variant < HOST_VARIANTS; variant++) mycel_kernel_close(k->opened[variant]);
        host_close_lists(k);
        mycel_array_close(k->packed);
        free(k->packed_bytes);
    }
    for (uint32_t i = 0; i < u->array_count; i++) mycel_array_close(u->arrays[i].array);
    host_free_variables(u);
    free(u->kernels);
    free(u->variables);
    free(u->arrays);
    free(u->bytes);
    free(u);
}

void host_close_unloaded_units(struct host *h)
{
    // While the host is unsettled, kernels may still use a __managed__ variable.
    if (!has_unloaded_units || h->is_unsettled) return;
    if (host_has_failed() || host_has_held_launches() || !host_is_backlog_empty()) return;
    has_unloaded_units = false;
    for (struct host_unit **at = &h->units, *u; (u = *at);) {
        if (u->is_unloaded) {
            *at = u->next;
            close_unit(u);
        } else {
            at = &u->next;
        }
    }
}

void *mycel_host_register(const void *unit)
{
    const void *object = object_at(unit);
    struct host *h = host_lock();
    forget_unloaded_names(h, object);
    struct host_unit *u = calloc(1, sizeof *u);
    if (u) {
        u->object = object;
        u->next = h->units;
        h->units = u;
    }
    if (!u || !read_unit(unit, u))
        (void)host_refuse(MYCEL_HOST_FAULT,
                          "this libmycel can't read the program's kernels: build it again with 'mycel cc'");
    (void)host_leave(MYCEL_HOST_OK);
    return u;
}

void mycel_host_register_kernel(void *unit, const void *handle, const char *name)
{
    struct host_unit *u = unit;
    (void)host_lock();
    for (uint32_t i = 0; u && i < u->kernel_count; i++)
        if (strcmp(u->kernels[i].mangled, name) == 0) u->kernels[i].handle = handle;
    (void)host_leave(MYCEL_HOST_OK);
}

void mycel_host_register_variable(void *unit, const void *shadow, const char *name)
{
    struct host_unit *u = unit;
    (void)host_lock();
    for (uint32_t i = 0; u && i < u->variable_count; i++)
        if (strcmp(u->variables[i].mangled, name) == 0) u->variables[i].shadow = shadow;
    (void)host_leave(MYCEL_HOST_OK);
}

// The device's pass has it as a __device__ variable, unless no kernel uses it.
void mycel_host_register_managed(void *unit, void **pointer, const void *first, const char *name, size_t bytes)
{
    struct host_unit *u = unit;
    if (host_allocate_variable(host_lock(), u, bytes ? bytes : 1, pointer)) {
        (void)host_leave(host_refuse(MYCEL_HOST_FAULT, "there is no memory for the __managed__ variable %s", name));
        return;
    }
    memcpy(*pointer, first, bytes);
    for (uint32_t i = 0; u && i < u->variable_count; i++)
        if (strcmp(u->variables[i].mangled, name) == 0) u->arrays[u->variables[i].array].managed = *pointer;
    (void)host_leave(MYCEL_HOST_OK);
}

void host_reset_variables(struct host *h)
{
    for (struct host_unit *u = h->units; u; u = u->next) {
        for (struct host_kernel *k = u->kernels; k < u->kernels + u->kernel_count; k++) k->packed = NULL;
        for (struct host_array *a = u->arrays; a < u->arrays + u->array_count; a++) {
            a->array = NULL;
            if (a->managed) memset(a->managed, 0, a->size);
            if (a->managed && a->first.size) memcpy(a->managed, a->first.data, a->first.size);
        }
    }
}

// Files that instantiate the same template share its handle. An exact one's kernel serves all, whatever their order.
struct host_kernel *host_find_kernel(const struct host *h, const void *handle, struct host_unit **unit)
{
    struct host_kernel *found = NULL;
    *unit = NULL;
    for (struct host_unit *u = h->units; u && handle; u = u->next) {
        for (struct host_kernel *k = u->kernels; k < u->kernels + u->kernel_count; k++) {
            if (k->handle != handle || (found && k->is_native)) continue;
            found = k;
            *unit = u;
            if (!k->is_native) return k;
        }
    }
    return found;
}

int mycel_host_kernel_shared(const void *handle, size_t *bytes)
{
    struct host_unit *u;
    const struct host_kernel *k = host_find_kernel(host_lock(), handle, &u);
    if (k) *bytes = k->shared;
    return host_leave(k ? MYCEL_HOST_OK : host_refuse(MYCEL_HOST_FUNCTION, "%p is no kernel", handle));
}

// The limit never shrinks, since a postponed launch is checked again when it runs.
int mycel_host_kernel_allow_dynamic(const void *handle, size_t bytes)
{
    struct host_unit *u;
    struct host_kernel *k = host_find_kernel(host_lock(), handle, &u);
    if (!k) return host_leave(host_refuse(MYCEL_HOST_FUNCTION, "%p is no kernel", handle));
    if (bytes > KERNEL_SHARED_MAX - k->shared)
        return host_leave(host_refuse(
            MYCEL_HOST_VALUE, "a block has at most 96 KiB of shared memory, not %u + %zu bytes", k->shared, bytes));
    if (bytes > k->dynamic_limit) k->dynamic_limit = (uint32_t)bytes;
    return host_leave(MYCEL_HOST_OK);
}

int mycel_host_kernel_dynamic_limit(const void *handle)
{
    struct host_unit *u;
    const struct host_kernel *k = host_find_kernel(host_lock(), handle, &u);
    const int bytes = k ? (int)k->dynamic_limit : 0;
    (void)host_leave(MYCEL_HOST_OK);
    return bytes;
}

static const struct host_variable *find_variable(const struct host *h, const void *shadow, struct host_unit **unit)
{
    for (*unit = h->units; *unit && shadow; *unit = (*unit)->next)
        for (uint32_t i = 0; i < (*unit)->variable_count; i++)
            if ((*unit)->variables[i].shadow == shadow) return &(*unit)->variables[i];
    return NULL;
}

int host_open_array(struct host *h, struct host_array *a)
{
    if (a->array) return MYCEL_HOST_OK;
    int failure = mycel_array_open(h->queue, a->size ? a->size : 1, HOST_ALIGNMENT, &a->array);
    if (!failure && a->first.size) failure = mycel_array_write(a->array, 0, a->first.data, a->first.size);
    return host_check(failure);
}

// The host's name for a __managed__ variable is its memory.
static size_t managed_size(const void *shadow)
{
    const struct host_block *b = host_find_block((uintptr_t)shadow);
    return b && b->variable_of && b->bytes == shadow ? b->size : 0;
}

int mycel_host_has_symbol(const void *shadow)
{
    struct host_unit *u;
    const bool has = find_variable(host_lock(), shadow, &u) || managed_size(shadow);
    (void)host_leave(MYCEL_HOST_OK);
    return has;
}

const void *mycel_host_named_symbol(const char *name, size_t size)
{
    const void *shadow = NULL;
    unsigned count = 0;
    if (!memchr(name, 0, size)) return NULL;
    for (const struct host_unit *u = host_lock()->units; u; u = u->next)
        for (const struct host_variable *v = u->variables; v < u->variables + u->variable_count; v++)
            if (strcmp(v->mangled, name) == 0) shadow = v->shadow, count++;
    (void)host_leave(MYCEL_HOST_OK);
    return count == 1 ? shadow : NULL;
}

int mycel_host_symbol(const void *shadow, size_t offset, size_t bytes, void **at, size_t *size)
{
    struct host *h;
    struct host_unit *u;
    int error = host_enter_early(&h);
    if (error) return host_leave(error);
    const struct host_variable managed = {.mangled = "a __managed__ variable", .size = managed_size(shadow)};
    const struct host_variable *v = managed.size ? &managed : find_variable(h, shadow, &u);
    if (!v)
        return host_leave(host_refuse(MYCEL_HOST_SYMBOL, "a symbol must be a __device__ or __constant__ variable that "
                                                         "isn't const"));
    if (offset > v->size || bytes > v->size - offset)
        return host_leave(host_refuse(MYCEL_HOST_VALUE, "%zu bytes from offset %zu on leave the %llu bytes of %s",
                                      bytes, offset, (unsigned long long)v->size, v->mangled));
    *size = v->size;
    if (managed.size) return *at = (uint8_t *)(uintptr_t)shadow + offset, host_leave(MYCEL_HOST_OK);
    error = host_open_array(h, &u->arrays[v->array]);
    if (!error) *at = (void *)(uintptr_t)(mycel_array_address(u->arrays[v->array].array) + v->offset + offset);
    return host_leave(error);
}
