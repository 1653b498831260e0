"""Remove actors and actions from a failing scenario for as long as it still fails."""

from dataclasses import replace


def shrink(scenario, fails):
    while smaller := next(filter(fails, _candidates(scenario)), None):
        scenario = smaller
    return scenario


def _candidates(scenario):
    for actors in _smaller_actors(scenario.actors):
        # One step less changes the whole interleaving, so each candidate gets a second schedule.
        for schedule in (scenario.schedule, scenario.schedule + 1):
            yield replace(scenario, actors=actors, schedule=schedule)


def _smaller_actors(actors):
    for index in range(len(actors)):
        yield _splice(actors, index)
    for index, actor in enumerate(actors):
        for program in _smaller_programs(actor.program):
            yield _splice(actors, index, replace(actor, program=program))


def _smaller_programs(program):
    for index, action in enumerate(program):
        yield _splice(program, index)
        for position, body in enumerate(action.bodies):
            for smaller in _smaller_programs(body):
                yield _splice(program, index, action._replace(bodies=_splice(action.bodies, position, smaller)))


def _splice(items, index, *replacements):
    return (*items[:index], *replacements, *items[index + 1 :])
