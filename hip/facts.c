#include "hip/facts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/cpu.h"
#include "hip/gpu/gpu_images.h"

// ---- the CPU ----

static const char *const isa_names[] = {"auto", "portable", "avx2", "avx512", "neon"};

bool hip_isa_available(enum hip_isa isa)
{
#if defined(__x86_64__)
    if (isa == HIP_ISA_AVX2) return cpu_has_avx2();
    if (isa == HIP_ISA_AVX512) return cpu_has_avx512();
#elif defined(__aarch64__)
    if (isa == HIP_ISA_NEON) return true;
#endif
    return isa == HIP_ISA_AUTO || isa == HIP_ISA_PORTABLE;
}

bool hip_isa_built(enum hip_isa isa)
{
#if defined(__x86_64__)
    return isa != HIP_ISA_NEON && isa < HIP_ISA_COUNT;
#elif defined(__aarch64__)
    return isa == HIP_ISA_NEON || hip_isa_available(isa);
#else
    return hip_isa_available(isa);
#endif
}

const char *hip_isa_name(enum hip_isa isa)
{
    check((size_t)isa < sizeof isa_names / sizeof *isa_names);
    return isa_names[isa];
}

enum hip_isa hip_isa_choose(enum hip_isa wanted)
{
    const char *name = getenv("MYCEL_ISA");
    if (wanted != HIP_ISA_AUTO) return wanted;
    if (name && *name) {
        for (enum hip_isa i = HIP_ISA_PORTABLE; i < HIP_ISA_COUNT; i++) {
            if (!strcmp(name, hip_isa_name(i))) return i;
        }
        return HIP_ISA_AUTO;
    }
    static const enum hip_isa best[] = {HIP_ISA_AVX512, HIP_ISA_AVX2, HIP_ISA_NEON};
    for (size_t i = 0; i < sizeof best / sizeof *best; i++) {
        if (hip_isa_available(best[i])) return best[i];
    }
    return HIP_ISA_PORTABLE;
}

bool hip_cpu_facts(uint32_t threads, struct hip_facts *out)
{
    const enum hip_isa isa = hip_isa_choose(HIP_ISA_AUTO);
    if (isa == HIP_ISA_AUTO || !hip_isa_available(isa)) return false;
    *out = (struct hip_facts){.name = "cpu", .threads = threads ? threads : 1};
    snprintf(out->isa, sizeof out->isa, "%s", hip_isa_name(isa));
    return true;
}

// ---- GPUs ----

static const struct {
    const char *name;
    bool amd;
} vendors[] = {{"nvidia", false}, {"amd", true}};

bool hip_gpu_name_parse(const char *name, bool *amd, uint32_t *index)
{
    for (size_t i = 0; i < sizeof vendors / sizeof *vendors; i++) {
        const size_t length = strlen(vendors[i].name);
        if (strncmp(name, vendors[i].name, length)) continue;
        const char *rest = name + length;
        *amd = vendors[i].amd;
        *index = 0;
        if (!*rest) return true;
        char *end;
        if (*rest++ != ':' || *rest < '0' || *rest > '9') return false;
        unsigned long number = strtoul(rest, &end, 10);
        *index = (uint32_t)number;
        return !*end && number < HIP_MAX_DEVICES;
    }
    return false;
}

void hip_device_find(bool amd, uint32_t index, struct hip_found *f)
{
    struct gpu_device device = {0};
    struct gpu_module module = {0};
    const struct gpu_request request = {.amd = amd, .index = index};
    *f = (struct hip_found){0};
    snprintf(f->name, sizeof f->name, "%s:%u", vendors[amd].name, index);
    f->usable = !gpu_images_open(&device, &module, request, NULL, f->why, sizeof f->why);
    f->facts = device.facts;
    gpu_module_close(&module);
    gpu_device_close(&device);
}

uint32_t hip_vendor_find(bool amd, struct hip_found *found, uint32_t capacity)
{
    struct gpu_listing listing;
    uint32_t count = 0;
    const enum core_err err = gpu_device_list(amd, &listing);
    if (err && listing.why[0] && capacity) {  // reports a driver that doesn't work
        struct hip_found *f = found + count++;
        *f = (struct hip_found){.forbidden = err == CORE_ERR_REFUSED};
        strncpy(f->name, vendors[amd].name, sizeof f->name - 1);
        memcpy(f->why, listing.why, sizeof f->why);
    }
    for (uint32_t i = 0; i < listing.count && count < capacity; i++) hip_device_find(amd, i, found + count++);
    return count;
}

uint32_t hip_devices_find(struct hip_found *found, uint32_t capacity)
{
    const uint32_t of_nvidia = hip_vendor_find(false, found, capacity);
    return of_nvidia + hip_vendor_find(true, found + of_nvidia, capacity - of_nvidia);
}

const char *hip_facts_id(const struct hip_facts *facts)
{
    return facts->instance[0] ? facts->instance : facts->pci;
}

void hip_facts_list_instance(const struct hip_facts *facts, char *list, size_t size)
{
    const size_t used = strlen(list);
    if (facts->instance[0]) snprintf(list + used, size - used, "%s%s", used ? "," : "", facts->instance);
}

bool hip_found_is_missing(const struct hip_found *f)
{
    return !f->usable && !f->facts.name[0] && strchr(f->name, ':');
}
