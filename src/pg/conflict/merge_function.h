/*
 * merge_function.h
 *	  Conflict handlers that are functions of the user.
 */
#ifndef RP_CONFLICT_MERGE_FUNCTION_H
#define RP_CONFLICT_MERGE_FUNCTION_H

#include "postgres.h"

#include "conflict/handlers.h"
#include "conflict/tracked_image.h"

/*
 * Fold the handler's function over the standing versions. true: *result is the row (NULL: no row).
 * false: the function itself raised an error, and *message is its text. Any other failure is an
 * ERROR.
 */
bool rp_merge_function_fold(RpTrackedKey *t, const RpHandlerChange *handler, RpImage **result,
							char **message);

#endif /* RP_CONFLICT_MERGE_FUNCTION_H */
