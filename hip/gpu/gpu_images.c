#include "hip/gpu/gpu_images.h"

#include <stdio.h>
#include <string.h>

#include "core/hash.h"
#include "hip/gpu/gpu_system.h"

enum {
    OLDEST_CDNA = 90010,  // gfx90a
    FIRST_RDNA = 100100,  // of which gfx1030 is the first that we have kernels for
    OLDEST_RDNA = 100300,
    OLDEST_CAPABILITY = 61,  // NVIDIA's sm_61
    NVIDIA_OLDEST = 10000,   // of its drivers: CUDA 10.0 brought PTX 6.3
    REFUSED_SIZE = 160,
};

static void explain_closed(const struct gpu_request *request, const struct gpu_refusal *refusal, enum core_err err,
                           char why[HIP_WHY_SIZE])
{
    const char *vendor = request->amd ? "AMD" : "NVIDIA";
    if (refusal->cause == GPU_NOT_SHOWN)
        snprintf(why, HIP_WHY_SIZE, "%s's driver shows %u devices, counted from 0: there is no %u", vendor,
                 refusal->count, request->index);
    else if (refusal->cause == GPU_NOT_OPENED)
        snprintf(why, HIP_WHY_SIZE,
                 "cannot open %s device %u: %s; check whether another program holds it, or it has failed", vendor,
                 request->index, refusal->text);
    else if (err == CORE_ERR_NOT_FOUND)
        snprintf(why, HIP_WHY_SIZE, "no %s GPU with a driver found", vendor);
    else
        snprintf(why, HIP_WHY_SIZE, "%s", refusal->text);
}

// `refused` has the driver's error for each image.
static void explain_refusal(const struct gpu_device *d, const char *refused, char why[HIP_WHY_SIZE])
{
    char processor[GPU_PROCESSOR_SIZE];
    const uint32_t version = d->amd ? gpu_system_processor(d->facts.pci, processor) : 0;
    const int capability = d->processor.capability;
    if (!gpu_image_count)
        snprintf(why, HIP_WHY_SIZE,
                 "this is the tour's build, which has no kernels for GPUs: run ./quickstart --build-only");
    else if (capability && capability < OLDEST_CAPABILITY)
        snprintf(why, HIP_WHY_SIZE,
                 "%s (sm_%d) is older than the cards that mycel has kernels for: sm_%d and newer ones", d->facts.name,
                 capability, OLDEST_CAPABILITY);
    else if (version && (version < OLDEST_CDNA || (version >= FIRST_RDNA && version < OLDEST_RDNA)))
        snprintf(why, HIP_WHY_SIZE,
                 "%s (%s) is older than the cards that mycel has kernels for: gfx90a, gfx942, gfx1030 "
                 "and newer ones",
                 d->facts.name, processor);
    else
        snprintf(why, HIP_WHY_SIZE, "none of our kernels runs on %s with driver %s (%s): try a newer driver",
                 d->facts.name, d->facts.driver, refused);
}

// False: the module stays closed, and `refused` gets the image's name and its trouble.
static bool try_image(struct gpu_device *d, struct gpu_module *m, const struct gpu_image *image,
                      const struct gpu_image_check *usable, char refused[REFUSED_SIZE])
{
    char text[GPU_ERROR_NAME_SIZE];
    const bool is_loaded = gpu_module_open(m, d, (struct slice){image->bytes, image->size});
    if (is_loaded && (!usable || usable->passes(usable->context, image))) return true;
    const int error = gpu_device_take_error(d);
    const size_t used = strlen(refused);
    snprintf(refused + used, REFUSED_SIZE - used, "%s%s %s", used ? ", " : "", image->target,
             is_loaded ? "lacks a kernel" : gpu_error_name(d, error, text));
    gpu_module_close(m);
    (void)gpu_device_take_error(d);
    return false;
}

static enum core_err load_newest(struct gpu_device *d, struct gpu_module *m, const struct gpu_image_check *usable,
                                 char why[HIP_WHY_SIZE])
{
    char refused[REFUSED_SIZE] = "";
    if (!d->amd && d->driver_version && d->driver_version < NVIDIA_OLDEST) {
        snprintf(why, HIP_WHY_SIZE,
                 "NVIDIA's driver is too old: version %d, and %d is the first that takes our kernels; "
                 "install a newer one",
                 d->driver_version, NVIDIA_OLDEST);
        return CORE_ERR_UNSUPPORTED;
    }
    for (uint32_t i = gpu_image_count; i-- > 0;) {
        const struct gpu_image *image = gpu_images + i;
        if (image->amd != d->amd || !try_image(d, m, image, usable, refused)) continue;
        snprintf(d->facts.isa, sizeof d->facts.isa, "%s", image->target);
        memcpy(&d->facts.image_hash, hash_bytes(image->bytes, image->size).bytes, sizeof d->facts.image_hash);
        return CORE_ERR_OK;
    }
    explain_refusal(d, refused, why);
    return CORE_ERR_UNSUPPORTED;
}

enum core_err gpu_images_open(struct gpu_device *d, struct gpu_module *m, struct gpu_request request,
                              const struct gpu_image_check *usable, char *why, size_t why_size)
{
    struct gpu_refusal refusal;
    char sentence[HIP_WHY_SIZE] = "";
    enum core_err err = gpu_device_open(d, request, &refusal);
    if (err)
        explain_closed(&request, &refusal, err, sentence);
    else
        err = load_newest(d, m, usable, sentence);
    if (err) gpu_device_close(d);
    if (why) snprintf(why, why_size, "%s", sentence);
    return err;
}
