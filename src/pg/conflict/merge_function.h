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
 * Compute the row of a key by calling the custom handler's function f on the siblings of
 * t, as f(f(v1, v2), v3) and so on. On success, return true and set *result to the row, or to NULL
 * for no row. If f raises an error of its own or changes the key, return false and set *message to
 * the reason. Any other failure, such as a timeout, raises an ERROR.
 */
bool rp_merge_function_fold(RpTrackedKey *t, const RpHandlerChange *handler, RpImage **result,
							char **message);
/*
 * Call run(arg) like such a function: with fixed settings, in a subtransaction. Return the message
 * of an error that every node would get, or NULL if there was none. Raise any other error again.
 * `what` names the code in the error about a timeout.
 */
char *rp_merge_guarded(void (*run)(void *arg), void *arg, const char *what);

#endif /* RP_CONFLICT_MERGE_FUNCTION_H */
