// NVTX: markers for a profiler. They do nothing, as with NVIDIA's library while no profiler is attached.
#pragma once
#pragma clang system_header
#include <stddef.h>
#include <stdint.h>

#define NVTX_VERSION                  3
#define NVTX_NO_PUSH_POP_TRACKING     (-2)
#define NVTX_EVENT_ATTRIB_STRUCT_SIZE ((uint16_t)sizeof(nvtxEventAttributes_t))

typedef uint64_t nvtxRangeId_t;
typedef struct nvtxDomainRegistration_st *nvtxDomainHandle_t;
typedef struct nvtxStringRegistration_st *nvtxStringHandle_t;
typedef enum { NVTX_COLOR_UNKNOWN, NVTX_COLOR_ARGB } nvtxColorType_t;
typedef enum { NVTX_MESSAGE_UNKNOWN, NVTX_MESSAGE_TYPE_ASCII, NVTX_MESSAGE_TYPE_UNICODE, NVTX_MESSAGE_TYPE_REGISTERED } nvtxMessageType_t;
typedef enum {
    NVTX_PAYLOAD_UNKNOWN, NVTX_PAYLOAD_TYPE_UNSIGNED_INT64, NVTX_PAYLOAD_TYPE_INT64, NVTX_PAYLOAD_TYPE_DOUBLE,
    NVTX_PAYLOAD_TYPE_UNSIGNED_INT32, NVTX_PAYLOAD_TYPE_INT32, NVTX_PAYLOAD_TYPE_FLOAT
} nvtxPayloadType_t;
typedef union {
    const char *ascii;
    const wchar_t *unicode;
    nvtxStringHandle_t registered;
} nvtxMessageValue_t;
typedef struct {
    uint16_t version, size;
    uint32_t category;
    int32_t colorType;
    uint32_t color;
    int32_t payloadType, reserved0;
    union {
        uint64_t ullValue;
        int64_t llValue;
        double dValue;
        uint32_t uiValue;
        int32_t iValue;
        float fValue;
    } payload;
    int32_t messageType;
    nvtxMessageValue_t message;
} nvtxEventAttributes_t;

#define MYCEL_MARKERS(suffix, Text)                                                         \
    static inline void nvtxMark##suffix(Text text) {}                                       \
    static inline nvtxRangeId_t nvtxRangeStart##suffix(Text text) { return 0; }             \
    static inline int nvtxRangePush##suffix(Text text) { return NVTX_NO_PUSH_POP_TRACKING; }
#define MYCEL_NAMES(suffix, Text)                                                                                        \
    MYCEL_MARKERS(suffix, Text)                                                                                          \
    static inline void nvtxNameCategory##suffix(uint32_t category, Text name) {}                                         \
    static inline void nvtxNameOsThread##suffix(uint32_t thread, Text name) {}                                           \
    static inline void nvtxNameCudaDevice##suffix(int device, Text name) {}                                              \
    static inline void nvtxNameCudaStream##suffix(const void *stream, Text name) {}                                      \
    static inline void nvtxNameCudaEvent##suffix(const void *event, Text name) {}                                        \
    static inline nvtxDomainHandle_t nvtxDomainCreate##suffix(Text name) { return 0; }                                   \
    static inline nvtxStringHandle_t nvtxDomainRegisterString##suffix(nvtxDomainHandle_t domain, Text text) { return 0; } \
    static inline void nvtxDomainNameCategory##suffix(nvtxDomainHandle_t domain, uint32_t category, Text name) {}
MYCEL_NAMES(A, const char *)
MYCEL_NAMES(W, const wchar_t *)
MYCEL_MARKERS(Ex, const nvtxEventAttributes_t *)
#undef MYCEL_NAMES
#undef MYCEL_MARKERS

static inline void nvtxInitialize(const void *reserved) {}
static inline void nvtxRangeEnd(nvtxRangeId_t range) {}
static inline int nvtxRangePop(void) { return NVTX_NO_PUSH_POP_TRACKING; }
static inline void nvtxDomainDestroy(nvtxDomainHandle_t domain) {}
static inline void nvtxDomainMarkEx(nvtxDomainHandle_t domain, const nvtxEventAttributes_t *event) {}
static inline nvtxRangeId_t nvtxDomainRangeStartEx(nvtxDomainHandle_t domain, const nvtxEventAttributes_t *event) { return 0; }
static inline void nvtxDomainRangeEnd(nvtxDomainHandle_t domain, nvtxRangeId_t range) {}
static inline int nvtxDomainRangePushEx(nvtxDomainHandle_t domain, const nvtxEventAttributes_t *event) { return NVTX_NO_PUSH_POP_TRACKING; }
static inline int nvtxDomainRangePop(nvtxDomainHandle_t domain) { return NVTX_NO_PUSH_POP_TRACKING; }

#define nvtxMark           nvtxMarkA
#define nvtxRangeStart     nvtxRangeStartA
#define nvtxRangePush      nvtxRangePushA
#define nvtxNameCategory   nvtxNameCategoryA
#define nvtxNameOsThread   nvtxNameOsThreadA
#define nvtxNameCudaDevice nvtxNameCudaDeviceA
#define nvtxNameCudaStream nvtxNameCudaStreamA
#define nvtxNameCudaEvent  nvtxNameCudaEventA
#define nvtxDomainCreate   nvtxDomainCreateA
