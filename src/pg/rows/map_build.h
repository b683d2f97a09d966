/*
 * map_build.h
 *	  Matches the description of a remote table with the columns and the key of the local one.
 */
#ifndef RP_ROWS_MAP_BUILD_H
#define RP_ROWS_MAP_BUILD_H

#include "postgres.h"

#include "rows/relation_map.h"

/*
 * Find the table and fill in the map. The map stays stale if there is no such table, since one may
 * be created, or if an ERROR interrupts this. The arguments are those of rp_relation_map().
 */
void rp_map_build(RpRelationMap *map, const RpTranslation *translation, LOCKMODE lock,
				  bool may_wait);

#endif /* RP_ROWS_MAP_BUILD_H */
