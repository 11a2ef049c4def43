# The units of a release build. Each unit instantiates the templates of CAF and of the standard library again, so
# folders that use the same ones share a unit. The compiler has to stay below 2 GiB for each.
#
# A folder that no group names belongs to the group of its parent folder. A group lies within one library or program.
# Ninja starts a library's units in this order: the longest first, so that no core idles at the end.

# troupe_group(NAME FOLDER...). In test/actors, the first word of a file's name counts as a folder.
macro(troupe_group name)
  list(APPEND TROUPE_GROUPS ${name})
  foreach(folder ${ARGN})
    set(TROUPE_GROUP_OF_${folder} ${name})
  endforeach()
endmacro()

set(js actors/jetstream)
troupe_group(clients actors/session actors/reactor actors/routing)
troupe_group(links actors/links actors/cluster actors/gateway actors/leaf)
troupe_group(jetstream_control ${js}/api ${js}/manager ${js}/meta ${js}/members ${js}/imported ${js}/backup)
troupe_group(jetstream_stream ${js}/stream ${js}/commit ${js}/space ${js}/requests ${js}/consumer ${js}/source)
troupe_group(node actors/node)
troupe_group(services actors)
troupe_group(mqtt actors/mqtt)
troupe_group(jetstream_replica ${js}/replica ${js}/handover ${js}/repair ${js}/report actors/raft)
troupe_group(jetstream_tools ${js})
troupe_group(http http)
troupe_group(storage storage)
troupe_group(config config)
troupe_group(protocol_documents protocol/jetstream protocol/auth protocol/json)
troupe_group(protocol protocol)

set(tests test/actors)
troupe_group(test_clients ${tests}/session ${tests}/reactor ${tests}/rate)
troupe_group(test_links ${tests}/routing ${tests}/cluster ${tests}/gateway ${tests}/leaf ${tests}/links)
troupe_group(test_jetstream ${tests}/stream ${tests}/consumer ${tests}/meta ${tests}/replica ${tests}/raft
             ${tests}/migrate ${tests}/mqtt)
troupe_group(test_services ${tests})
troupe_group(test_protocol test/protocol)
unset(js)
unset(tests)
