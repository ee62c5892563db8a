include("${CMAKE_CURRENT_LIST_DIR}/../hip/hip-config.cmake")
mycel_import_libraries(hip::hipcub)
set(hipcub_LIBRARIES hip::hipcub)
set(hipcub_INCLUDE_DIRS "${HIP_INCLUDE_DIRS}")
