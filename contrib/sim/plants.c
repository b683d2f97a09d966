/*
 * plants.c
 *	  The planted bugs, by name.
 */
#include "plants.h"

#include <string.h>

Plant planted = PLANT_none;

const char *const plant_names[PLANTS] = {"none",
#define PLANT_NAME(name, text) #name,
										 PLANT_LIST(PLANT_NAME)};

const char *const plant_texts[PLANTS] = {"",
#define PLANT_TEXT(name, text) text,
										 PLANT_LIST(PLANT_TEXT)};

Plant
plant_by_name(const char *name)
{
	for (uint32_t i = 1; i < PLANTS; i++)
	{
		if (strcmp(name, plant_names[i]) == 0)
			return (Plant) i;
	}
	return PLANT_none;
}
