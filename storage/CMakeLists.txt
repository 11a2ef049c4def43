troupe_library(troupe_storage LINKS troupe_protocol COLD backup/ import/ tools/ meta_format store_directory)
