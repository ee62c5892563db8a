// The types of elements that the libraries' calls name.
#pragma once

#define MYCEL_DATA_TYPES(P)                                                                                          \
    P##_R_32F, P##_R_64F, P##_R_16F, P##_R_8I, P##_C_32F, P##_C_64F, P##_C_16F, P##_C_8I, P##_R_8U, P##_C_8U,        \
        P##_R_32I, P##_C_32I, P##_R_32U, P##_C_32U, P##_R_16BF, P##_C_16BF
typedef enum cudaDataType_t { MYCEL_DATA_TYPES(CUDA) } cudaDataType, cudaDataType_t;
typedef enum hipDataType { MYCEL_DATA_TYPES(HIP) } hipDataType;
typedef enum libraryPropertyType_t { MAJOR_VERSION, MINOR_VERSION, PATCH_LEVEL } libraryPropertyType;
