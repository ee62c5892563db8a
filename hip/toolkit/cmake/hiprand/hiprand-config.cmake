include("${CMAKE_CURRENT_LIST_DIR}/../hip/hip-config.cmake")
mycel_import_libraries(hip::hiprand)
set(hiprand_LIBRARIES hip::hiprand)
set(hiprand_INCLUDE_DIRS "${HIP_INCLUDE_DIRS}")
