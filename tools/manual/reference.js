// Removes from the library's reference what its types need, but a program cannot use.
import { ReflectionFlag } from 'typedoc';

/** Hides the parameter `this`, base classes that have no page, and defaults that name a private constant. */
export function hideInternals(project) {
  for (const reflection of Object.values(project.reflections)) {
    if (reflection.isParameter() && reflection.name === 'this')
      project.removeReflection(reflection);
    if (/^[A-Z_]+$/.test(reflection.defaultValue ?? '')) {
      reflection.defaultValue = undefined;
      reflection.setFlag(ReflectionFlag.Optional);
    }

    for (const relation of ['inheritedFrom', 'overwrites'])
      if (reflection[relation]?.reflection === undefined) delete reflection[relation];
    if (reflection.typeHierarchy?.types.some(({ name }) => name === 'Keyspace')) {
      reflection.typeHierarchy = undefined;
      reflection.extendedTypes = undefined;
    }
  }
}
