/*
 * references.h
 *	  Reads the large values to which a change refers (core/p2p_hold.h).
 */
#ifndef RP_VERSIONS_REFERENCES_H
#define RP_VERSIONS_REFERENCES_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "node/shmem.h"
#include "rows/relation_map.h"

/* Return whether a row of a change has a reference for a local column. values may be NULL. */
bool rp_references_exist(const RpRelationMap *map, const P2pValue *values);
/* Return whether a local row has a value of the right size for each reference. */
bool rp_references_fit(const RpRelationMap *map, const P2pValue *values, TupleTableSlot *row);
/*
 * Return the row with the values themselves, in CurrentMemoryContext. They are read in the change
 * log of the member in slot, which has sent the row. ERROR if one is not there.
 */
const P2pValue *rp_references_resolve(RpNode *node, int slot, const RpRelationMap *map,
									  const P2pValue *values);
/* The same without a local table, and without an ERROR: a reference that is not found stays. */
const P2pValue *rp_references_resolve_found(RpNode *node, int slot, const P2pRelation *described,
											const P2pValue *values);

#endif /* RP_VERSIONS_REFERENCES_H */
