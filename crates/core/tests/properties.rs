//! Property tests that must hold for every policy, observation and history. Seeds of past failures are stored next to
//! the sources (`*.regressions`).

mod properties {
    mod decisions;
    mod explanations;
    mod generators;
    mod interruption;
    mod load;
    mod overload;
    mod pods;
    mod reference;
    mod simulator;
    mod steady_state;
    mod stored;
}
